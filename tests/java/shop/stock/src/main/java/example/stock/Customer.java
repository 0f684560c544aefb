package example.stock;

import jakarta.persistence.Entity;
import jakarta.persistence.OneToMany;
import java.util.List;

@Entity
public class Customer extends Named {
  @OneToMany(mappedBy = "customer")
  List<Purchase> purchases;

  public List<Purchase> getPurchases() {
    return purchases;
  }
}
