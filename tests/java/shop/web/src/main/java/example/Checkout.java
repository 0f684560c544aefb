package example;

import example.stock.Sales;
import java.util.List;
import java.util.Map;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.core.env.Environment;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RequestHeader;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;

/** Transactions, and a route that stands in for a payment service. */
@RestController
class Checkout {
  @Autowired Sales sales;
  @Autowired Environment environment;

  @GetMapping("/call-in-transaction")
  void payDuringSale() {
    sales.sell(1, () -> pay());
  }

  @GetMapping("/fixed/call-in-transaction")
  void payBeforeSale() {
    pay();
    sales.sell(1, () -> {});
  }

  @GetMapping("/requires-new")
  void sellTwice() {
    sales.sell(1, () -> sales.sellSeparately(2));
  }

  @GetMapping("/rollback")
  String cancelSale() {
    try {
      sales.sell(1, () -> List.of().iterator().next());
      return "sold";
    } catch (RuntimeException expected) {
      return "cancelled";
    }
  }

  /** Returns the headers of a call that follows queries, in their transaction. */
  @GetMapping("/headers")
  String showHeaders() {
    var headers = new StringBuilder();
    sales.sell(1, () -> headers.append(call("/echo")));
    return headers.toString();
  }

  @GetMapping("/echo")
  Map<String, String> echo(@RequestHeader Map<String, String> headers) {
    return headers;
  }

  @GetMapping("/payments")
  String acceptPayment() throws InterruptedException {
    Thread.sleep(200);
    return "paid";
  }

  private void pay() {
    call("/payments");
  }

  private String call(String path) {
    var url = "http://127.0.0.1:" + environment.getProperty("local.server.port") + path;
    return RestClient.create().get().uri(url).retrieve().body(String.class); // load: call
  }
}
