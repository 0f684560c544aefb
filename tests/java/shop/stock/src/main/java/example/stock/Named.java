package example.stock;

import jakarta.persistence.Id;
import jakarta.persistence.MappedSuperclass;

@MappedSuperclass
public abstract class Named {
  @Id Long id;
  String name;

  public String getName() {
    return name;
  }
}
