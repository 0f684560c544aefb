package example;

import example.stock.Lookups;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.ApplicationArguments;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.CommandLineRunner;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** Runners, which the option `--report` chooses. */
@Configuration
public class Report {
  @Autowired Lookups lookups;

  @Bean
  @ConditionalOnProperty(name = "report", havingValue = "loop")
  CommandLineRunner loop() {
    return arguments -> lookups.selectNames();
  }

  @Bean
  @ConditionalOnProperty(name = "report", havingValue = "fixed")
  CommandLineRunner fixed() {
    return arguments -> lookups.selectNamesAtOnce();
  }

  @Bean
  @ConditionalOnProperty(name = "report", havingValue = "exit")
  ApplicationRunner exit() {
    return new ApplicationRunner() {
      @Override
      public void run(ApplicationArguments arguments) {
        lookups.listNames();
        System.exit(0);
      }
    };
  }
}
