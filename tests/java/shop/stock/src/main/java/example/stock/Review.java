package example.stock;

import jakarta.persistence.Entity;
import jakarta.persistence.ManyToOne;

@Entity
public class Review extends Named {
  @ManyToOne Product product;
}
