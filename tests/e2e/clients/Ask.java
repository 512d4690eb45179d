import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;

/** Ask URL USER PASSWORD: prints the first value of each query that it reads, or "error". */
public class Ask {
    public static void main(String[] arguments) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        Connection connection = null;

        for (String query = input.readLine(); query != null; query = input.readLine()) {
            try {
                if (connection == null || connection.isClosed()) {
                    connection = DriverManager.getConnection(arguments[0], arguments[1], arguments[2]);
                }
                try (Statement statement = connection.createStatement();
                        ResultSet rows = statement.executeQuery(query)) {
                    rows.next();
                    System.out.println(rows.getString(1));
                }
            } catch (SQLException error) {
                error.printStackTrace();
                System.out.println("error");
            }
        }
    }
}
