package example.stock;

import jakarta.persistence.Entity;
import jakarta.persistence.OneToOne;

@Entity
public class Profile extends Named {
  @OneToOne Account account;
}
