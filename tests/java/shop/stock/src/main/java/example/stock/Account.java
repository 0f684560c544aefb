package example.stock;

import jakarta.persistence.Entity;
import jakarta.persistence.OneToOne;

@Entity
public class Account extends Named {
  @OneToOne(mappedBy = "account")
  Profile profile;
}
