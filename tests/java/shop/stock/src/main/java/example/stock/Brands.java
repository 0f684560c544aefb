package example.stock;

import java.util.List;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.jpa.repository.Query;

public interface Brands extends JpaRepository<Brand, Long> {
  @Query("from Brand b left join fetch b.products")
  List<Brand> findWithProducts();
}
