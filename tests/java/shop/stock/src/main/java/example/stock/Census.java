package example.stock;

import java.sql.DriverManager;
import java.sql.SQLException;

/** One query without Spring, for tests that only ask what a JVM gets. It starts much sooner. */
public class Census {
  public static void main(String[] arguments) throws SQLException {
    try (var connection = DriverManager.getConnection("jdbc:h2:mem:census");
        var statement = connection.createStatement()) {
      statement.execute("select count(*) from information_schema.tables"); // load: census
    }
  }
}
