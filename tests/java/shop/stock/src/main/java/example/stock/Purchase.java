package example.stock;

import jakarta.persistence.Entity;
import jakarta.persistence.FetchType;
import jakarta.persistence.ManyToOne;

@Entity
public class Purchase extends Named {
  @ManyToOne(fetch = FetchType.LAZY)
  Customer customer;
}
