package example.stock;

import java.util.List;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.jpa.repository.Query;

public interface Reviews extends JpaRepository<Review, Long> {
  @Query("from Review r join fetch r.product")
  List<Review> findWithProduct();
}
