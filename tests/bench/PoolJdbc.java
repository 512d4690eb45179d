import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.concurrent.locks.LockSupport;
import javax.sql.DataSource;
import org.postgresql.ds.PGSimpleDataSource;

/**
 * PoolJdbc URL SESSIONS PERIOD PAUSE STATEMENT: an application on JDBC and HikariCP.
 *
 * It sets no time-out and no keepalive, and the driver prepares the statement as it does by default.
 * pools.py describes the lines that it prints.
 */
public class PoolJdbc {
    /** On Linux, nanoTime() is CLOCK_MONOTONIC. */
    static void say(int session, String event, String text) {
        System.out.println(System.nanoTime() / 1e9 + " " + session + " " + event + " " + text);
    }

    static String oneLine(SQLException error) {
        return String.valueOf(error.getMessage()).replace('\n', ' ');
    }

    /** The pool hides the logins that fail. */
    static class TellingSource extends PGSimpleDataSource {
        @Override
        public Connection getConnection() throws SQLException {
            try {
                return super.getConnection();
            } catch (SQLException error) {
                say(-1, "refused", oneLine(error));
                throw error;
            }
        }
    }

    static void sleep(double seconds) {
        LockSupport.parkNanos((long) (seconds * 1e9));
    }

    static void transact(DataSource pool, int session, String query) throws SQLException {
        try (Connection connection = pool.getConnection()) {
            say(session, "begin", "");
            try (PreparedStatement statement = connection.prepareStatement(query);
                    ResultSet rows = statement.executeQuery()) {
                rows.next();
                say(session, "ok", rows.getString(1));
            }
        }
    }

    /** Each session has its own moment in the period. Without a period none rests. */
    static void awaitTurn(double share, double period) {
        if (period > 0) {
            sleep(period - (System.nanoTime() / 1e9 - share * period) % period);
        }
    }

    static void work(HikariDataSource pool, int session, double period, double pause, String query) {
        while (true) {
            try {
                transact(pool, session, query);
                awaitTurn((double) session / pool.getMaximumPoolSize(), period);
            } catch (SQLException error) {
                say(session, "error", oneLine(error));
                sleep(pause);
            }
        }
    }

    public static void main(String[] arguments) {
        int sessions = Integer.parseInt(arguments[1]);
        double period = Double.parseDouble(arguments[2]);
        double pause = Double.parseDouble(arguments[3]);
        HikariConfig config = new HikariConfig();
        TellingSource source = new TellingSource();

        source.setUrl(arguments[0]);
        config.setDataSource(source);
        config.setMaximumPoolSize(sessions);
        HikariDataSource pool = new HikariDataSource(config);
        while (pool.getHikariPoolMXBean().getTotalConnections() < sessions) {
            sleep(pause);
        }
        for (int i = 0; i < sessions; i++) {
            int session = i;
            new Thread(() -> work(pool, session, period, pause, arguments[4])).start();
        }
    }
}
