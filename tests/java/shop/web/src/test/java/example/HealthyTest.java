package example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import example.stock.Lists;
import example.stock.Lookups;
import example.stock.Product;
import example.stock.Products;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.dao.DataAccessException;
import org.springframework.transaction.annotation.Transactional;

/** The loops here are those of the tests, not of the application. */
@SpringBootTest
class HealthyTest {
  @Autowired Lists lists;
  @Autowired Lookups lookups;
  @Autowired Products products;

  @BeforeEach
  void saveFixtures() {
    for (long id = 101; id <= 120; id++) {
      products.save(new Product(id, "fixture"));
    }
  }

  @AfterEach
  void deleteFixtures() {
    LongStream.rangeClosed(101, 120).forEach(products::deleteById);
  }

  @Test
  void atOnce() {
    assertEquals(20, lists.countPurchasesAtOnce());
  }

  @Test
  void forEachItem() {
    for (long id = 1; id <= 20; id++) {
      assertEquals("product " + id, lookups.findName(id));
    }
  }

  @Test
  void inACallback() {
    lookups.callBack(
        () -> {
          for (long id = 1; id <= 20; id++) {
            lookups.findName(id);
          }
        });
  }

  @Test
  void inABatch() {
    lookups.touchThree();
  }

  @Test
  void withAnError() {
    assertThrows(DataAccessException.class, () -> lookups.insert(1));
  }

  @Test
  @Transactional
  void withDelayedWrites() {
    for (long id = 301; id <= 320; id++) {
      products.save(new Product(id, "not flushed"));
    }
    assertEquals(20, lookups.listNamesAtOnce().size());
  }

  @Test
  @Transactional
  void inOneTransaction() {
    for (long id = 201; id <= 220; id++) {
      products.saveAndFlush(new Product(id, "another"));
    }
    for (long id = 1; id <= 20; id++) {
      assertEquals("product " + id, lookups.findName(id));
    }
  }
}
