package example.stock;

import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;

@Service
public class Sales {
  @Autowired Products products;

  @Transactional
  public void sell(long id, Runnable meanwhile) {
    products.touch(id); // load: sale
    meanwhile.run();
  }

  @Transactional(propagation = Propagation.REQUIRES_NEW)
  public void sellSeparately(long id) {
    products.touch(id); // load: separate-sale
  }
}
