package example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTimeoutPreemptively;
import static org.springframework.test.web.servlet.request.MockMvcRequestBuilders.get;
import static org.springframework.test.web.servlet.result.MockMvcResultMatchers.status;

import example.stock.Lists;
import example.stock.Lookups;
import java.time.Duration;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.test.web.servlet.setup.MockMvcBuilders;
import org.springframework.web.context.WebApplicationContext;

/** These pass, but the application has a loop in each. */
@SpringBootTest
class ListsTest {
  @Autowired Lists lists;
  @Autowired Lookups lookups;
  @Autowired WebApplicationContext context;

  @Test
  void directly() {
    assertEquals(20, lists.countPurchases());
  }

  @Test
  void onAnotherThread() {
    assertTimeoutPreemptively(Duration.ofHours(1), () -> lookups.selectNames());
  }

  @TestFactory
  DynamicTest dynamically() {
    return DynamicTest.dynamicTest("names", () -> assertEquals(20, lookups.listNames().size()));
  }

  @Test
  void throughMockMvc() throws Exception {
    var client = MockMvcBuilders.webAppContextSetup(context).build();
    client.perform(get("/lazy-object")).andExpect(status().isOk());
  }
}
