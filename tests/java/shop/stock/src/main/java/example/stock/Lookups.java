package example.stock;

import java.util.List;
import java.util.stream.LongStream;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.stereotype.Service;

/** Loops that load no relation, and their twins. */
@Service
public class Lookups {
  static final List<Long> IDS = LongStream.rangeClosed(1, 20).boxed().toList();
  static final String NAME = "select name from product where id = ?";

  @Autowired Products products;
  @Autowired JdbcTemplate jdbc;

  public String findName(long id) {
    return products.findById(id).orElseThrow().getName(); // load: find-by-id
  }

  public List<String> listNames() {
    return IDS.stream().map(id -> findName(id)).toList(); // fix: find-by-id
  }

  public List<String> listNamesAtOnce() {
    return products.findAllById(IDS).stream().map(Product::getName).toList();
  }

  public List<String> selectNames() {
    return IDS.stream()
        .map(id -> jdbc.queryForObject(NAME, String.class, id)) // load, fix: jdbc
        .toList();
  }

  public void insert(long id) {
    jdbc.update("insert into product (id, name) values (?, 'new')", id);
  }

  public void touchThree() {
    var ids = List.of(new Object[] {1}, new Object[] {2}, new Object[] {3});
    jdbc.batchUpdate("update product set name = name where id = ?", ids);
  }

  public void callBack(Runnable action) {
    action.run();
  }

  public List<String> selectNamesAtOnce() {
    return jdbc.queryForList("select name from product where id <= 20 order by id", String.class);
  }
}
