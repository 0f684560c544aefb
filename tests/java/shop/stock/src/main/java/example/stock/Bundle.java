package example.stock;

import jakarta.persistence.Entity;
import jakarta.persistence.FetchType;
import jakarta.persistence.ManyToMany;
import java.util.Set;

@Entity
public class Bundle extends Named {
  @ManyToMany(fetch = FetchType.EAGER)
  Set<Product> products;
}
