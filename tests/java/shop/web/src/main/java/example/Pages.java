package example;

import example.stock.Customers;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.stereotype.Controller;
import org.springframework.ui.Model;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.ResponseBody;

@Controller
class Pages {
  @Autowired Customers customers;

  @GetMapping("/thymeleaf")
  String showCustomers(Model model) {
    model.addAttribute("customers", customers.findAll()); // query, load, fix: thymeleaf
    return "customers";
  }

  @GetMapping("/fixed/thymeleaf")
  String showCustomersAtOnce(Model model) {
    model.addAttribute("customers", customers.findWithPurchases());
    return "customers";
  }

  @PostMapping("/length")
  @ResponseBody
  int measure(@RequestBody(required = false) byte[] body) {
    return body == null ? 0 : body.length;
  }
}
