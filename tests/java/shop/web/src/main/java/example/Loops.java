package example;

import example.stock.Brand;
import example.stock.Brands;
import example.stock.Lists;
import example.stock.Lookups;
import java.util.List;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Each route has a loop of 20 queries. The same path below /fixed gives its answer with one. */
@RestController
class Loops {
  @Autowired Lists lists;
  @Autowired Lookups lookups;
  @Autowired Brands brands;

  @GetMapping("/lazy-collection")
  Object countPurchases() {
    return lists.countPurchases(); // route: lazy-collection
  }

  @GetMapping("/fixed/lazy-collection")
  Object countPurchasesAtOnce() {
    return lists.countPurchasesAtOnce();
  }

  @GetMapping("/lazy-object")
  Object listBuyers() {
    return lists.listBuyers(); // route: lazy-object
  }

  @GetMapping("/fixed/lazy-object")
  Object listBuyersAtOnce() {
    return lists.listBuyersAtOnce();
  }

  @GetMapping("/eager-object")
  Object countReviews() {
    return lists.countReviews(); // route: eager-object
  }

  @GetMapping("/fixed/eager-object")
  Object countReviewsAtOnce() {
    return lists.countReviewsAtOnce();
  }

  @GetMapping("/eager-collection")
  Object countBundles() {
    return lists.countBundles(); // route: eager-collection
  }

  @GetMapping("/fixed/eager-collection")
  Object countBundlesAtOnce() {
    return lists.countBundlesAtOnce();
  }

  @GetMapping("/one-to-one")
  Object countAccounts() {
    return lists.countAccounts(); // route: one-to-one
  }

  @GetMapping("/fixed/one-to-one")
  Object countAccountsAtOnce() {
    return lists.countAccountsAtOnce();
  }

  @GetMapping("/find-by-id")
  Object listNames() {
    return lookups.listNames(); // route: find-by-id
  }

  @GetMapping("/fixed/find-by-id")
  Object listNamesAtOnce() {
    return lookups.listNamesAtOnce();
  }

  @GetMapping("/jdbc")
  Object selectNames() {
    return lookups.selectNames(); // route: jdbc
  }

  @GetMapping("/fixed/jdbc")
  Object selectNamesAtOnce() {
    return lookups.selectNamesAtOnce();
  }

  @GetMapping("/jackson")
  List<Brand> listBrands() {
    return brands.findAll(); // query, load, fix: jackson
  }

  @GetMapping("/fixed/jackson")
  List<Brand> listBrandsAtOnce() {
    return brands.findWithProducts();
  }
}
