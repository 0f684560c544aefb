package example.stock;

import java.util.List;
import org.springframework.data.jpa.repository.JpaRepository;
import org.springframework.data.jpa.repository.Query;

public interface Customers extends JpaRepository<Customer, Long> {
  @Query("from Customer c left join fetch c.purchases")
  List<Customer> findWithPurchases();
}
