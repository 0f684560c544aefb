package example.stock;

import jakarta.persistence.Entity;

@Entity
public class Product extends Named {
  protected Product() {}

  public Product(long id, String name) {
    this.id = id;
    this.name = name;
  }
}
