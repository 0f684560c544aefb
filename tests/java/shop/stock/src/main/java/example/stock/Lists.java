package example.stock;

import jakarta.persistence.EntityManager;
import java.util.List;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.stereotype.Service;
import org.springframework.transaction.annotation.Transactional;

/** Each kind of relation, loaded for one row at a time, and then by its twin for all at once. */
@Service
@Transactional(readOnly = true)
public class Lists {
  @Autowired Customers customers;
  @Autowired Purchases purchases;
  @Autowired Reviews reviews;
  @Autowired EntityManager entities;

  public int countPurchases() {
    int count = 0;
    for (Customer customer : customers.findAll()) { // query: lazy-collection
      count += customer.getPurchases().size(); // load, fix: lazy-collection
    }
    return count;
  }

  public int countPurchasesAtOnce() {
    return customers.findWithPurchases().stream().mapToInt(c -> c.getPurchases().size()).sum();
  }

  public List<String> listBuyers() {
    return purchases.findAll().stream() // query: lazy-object
        .map(purchase -> purchase.customer.getName()) // load, fix: lazy-object
        .toList();
  }

  public List<String> listBuyersAtOnce() {
    return purchases.findWithCustomer().stream().map(p -> p.customer.getName()).toList();
  }

  public int countReviews() {
    return reviews.findAll().size(); // query, load, fix: eager-object
  }

  public int countReviewsAtOnce() {
    return reviews.findWithProduct().size();
  }

  public int countBundles() {
    var query = entities.createQuery("from Bundle", Bundle.class);
    return query.getResultList().size(); // query, load, fix: eager-collection
  }

  public int countBundlesAtOnce() {
    var query = entities.createQuery("from Bundle b left join fetch b.products", Bundle.class);
    return query.getResultList().size();
  }

  public int countAccounts() {
    var query = entities.createQuery("from Account", Account.class);
    return query.getResultList().size(); // query, load, fix: one-to-one
  }

  public int countAccountsAtOnce() {
    var query = entities.createQuery("from Account a left join fetch a.profile", Account.class);
    return query.getResultList().size();
  }
}
