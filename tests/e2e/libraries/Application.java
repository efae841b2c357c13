// Writes ten times a second with a Java library, and logs each outcome.
// Usage: java Application.java LIBRARY MODE ADDRESS...   The mode `pinned` uses only the first address.
import com.zaxxer.hikari.HikariDataSource;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import redis.clients.jedis.JedisPool;
import redis.clients.jedis.JedisSentinelPool;

public class Application {
    static final String PASSWORD = "madeup";

    interface Write {
        void run() throws Exception;
    }

    static List<String> withPort(List<String> addresses, int port) {
        return addresses.stream().map(address -> address + ":" + port).collect(Collectors.toList());
    }

    static Write hikari(List<String> addresses, boolean pinned) {
        var pool = new HikariDataSource();
        var servers = String.join(",", withPort(addresses, 5432));
        pool.setJdbcUrl("jdbc:postgresql://" + servers + "/postgres" + (pinned ? "" : "?targetServerType=primary"));
        pool.setUsername("shop");
        pool.setPassword(PASSWORD);
        pool.setMaximumPoolSize(4);
        return () -> {
            try (var connection = pool.getConnection(); var statement = connection.createStatement()) {
                statement.execute("INSERT INTO visits DEFAULT VALUES");
            }
        };
    }

    static Write lettuce(List<String> addresses, boolean pinned) {
        var uri = pinned ? RedisURI.builder().withHost(addresses.get(0)) : RedisURI.builder().withSentinelMasterId("mymaster");
        if (!pinned) {
            addresses.forEach(address -> uri.withSentinel(address, 26379));
        }
        uri.withPassword(PASSWORD.toCharArray()).withTimeout(Duration.ofSeconds(5));
        var commands = RedisClient.create(uri.build()).connect().sync();
        return () -> commands.incr("lettuce");
    }

    static Write jedis(List<String> addresses, boolean pinned) {
        var pool = pinned
            ? new JedisPool(addresses.get(0), 6379, null, PASSWORD)
            : new JedisSentinelPool("mymaster", Set.copyOf(withPort(addresses, 26379)), PASSWORD);
        return () -> {
            try (var connection = pool.getResource()) {
                connection.incr("jedis");
            }
        };
    }

    static Write kafka(List<String> addresses) {
        Map<String, Object> settings = Map.of("bootstrap.servers", String.join(",", withPort(addresses, 9092)));
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        return () -> {
            for (var partition : producer.partitionsFor("visits")) {
                producer.send(new ProducerRecord<>("visits", partition.partition(), "", "visit")).get();
            }
        };
    }

    public static void main(String[] arguments) throws Exception {
        var pinned = arguments[1].equals("pinned");
        var addresses = List.of(arguments).subList(2, pinned ? 3 : arguments.length);
        Write write = switch (arguments[0]) {
            case "hikari" -> hikari(addresses, pinned);
            case "lettuce" -> lettuce(addresses, pinned);
            case "jedis" -> jedis(addresses, pinned);
            case "kafka-clients" -> kafka(addresses);
            default -> throw new IllegalArgumentException(arguments[0]);
        };
        while (true) {
            var outcome = "ok";
            try {
                write.run();
            } catch (Exception error) {
                outcome = "error " + error.toString().replace('\n', ' ');
            }
            System.out.println(System.currentTimeMillis() / 1000.0 + " " + outcome);
            Thread.sleep(100);
        }
    }
}
