package example.stock;

import jakarta.persistence.Entity;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.OneToMany;
import java.util.List;

@Entity
public class Brand extends Named {
  @OneToMany
  @JoinColumn(name = "brand_id")
  List<Product> products;

  public List<Product> getProducts() {
    return products;
  }
}
