package example.stock;

import java.util.List;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.jpa.repository.Query;

public interface Purchases extends JpaRepository<Purchase, Long> {
  @Query("from Purchase p join fetch p.customer")
  List<Purchase> findWithCustomer();
}
