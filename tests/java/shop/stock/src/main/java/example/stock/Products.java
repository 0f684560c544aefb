package example.stock;

import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.jpa.repository.Modifying;
import org.springframework.data.jpa.repository.Query;

public interface Products extends JpaRepository<Product, Long> {
  @Modifying
  @Query("update Product p set p.name = p.name where p.id = :id")
  void touch(long id);
}
