import java.nio.file.Path;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.table.api.TableDescriptor;
import org.apache.flink.table.api.TableEnvironment;

/**
 * Runs a query over the Nexmark events in a topic, on a Flink cluster inside this process, and exits when all results
 * are committed. The arguments are the brokers, the source topic, the sink topic, a folder for checkpoints, and the
 * SELECT statement. internal/tools/nexmark starts and measures it.
 */
public class RunQuery {
    // Only the fields that some query needs are declared, so that Flink can skip the others, as aggrun does.
    private static final String EVENTS = """
        CREATE TABLE events (
          event_type INT,
          person ROW<`dateTime` TIMESTAMP(3)>,
          auction ROW<`dateTime` TIMESTAMP(3)>,
          bid ROW<auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, `dateTime` TIMESTAMP(3)>,
          event_time AS CASE event_type WHEN 2 THEN bid.`dateTime` WHEN 1 THEN auction.`dateTime` ELSE person.`dateTime` END,
          WATERMARK FOR event_time AS event_time - INTERVAL '4' SECOND
        ) WITH (
          'connector' = 'kafka',
          'format' = 'json',
          'properties.bootstrap.servers' = '%s',
          'properties.isolation.level' = 'read_committed',
          'properties.group.id' = '%s',
          'topic' = '%s',
          'scan.startup.mode' = 'earliest-offset',
          'scan.bounded.mode' = 'latest-offset'
        )""";

    private static final String BIDS = """
        CREATE VIEW bids AS
        SELECT bid.auction, bid.bidder, bid.price, bid.channel, event_time FROM events WHERE event_type = 2""";

    public static void main(String[] args) throws Exception {
        String brokers = args[0];
        String source = args[1];
        String sink = args[2];
        Path checkpoints = Path.of(args[3]);
        String query = args[4];

        TableEnvironment tables = TableEnvironment.create(settings(checkpoints));
        tables.executeSql(EVENTS.formatted(brokers, sink, source));
        tables.executeSql(BIDS);
        tables.sqlQuery(query).executeInsert(results(brokers, sink)).await();
        System.exit(0);
    }

    private static Configuration settings(Path checkpoints) {
        Configuration c = new Configuration();
        c.setString("execution.runtime-mode", "streaming");
        c.setString("parallelism.default", "2");
        c.setString("pipeline.object-reuse", "true");
        c.setString("state.backend.type", "hashmap");
        // Window aggregations buffer their input in managed memory, of which an embedded cluster has little by default.
        c.setString("taskmanager.memory.managed.size", "512m");
        // This is the interval of the published benchmark. A last checkpoint at the end commits the remaining results.
        c.setString("execution.checkpointing.interval", "180s");
        c.setString("execution.checkpointing.dir", checkpoints.toUri().toString());
        // A restart would be counted as CPU time of the query, so a failure ends the run instead.
        c.setString("restart-strategy.type", "none");
        c.setString("rest.bind-address", "127.0.0.1");
        c.setString("jobmanager.bind-host", "127.0.0.1");
        return c;
    }

    private static TableDescriptor results(String brokers, String sink) {
        return TableDescriptor.forConnector("kafka")
            .format("json")
            .option("topic", sink)
            .option("properties.bootstrap.servers", brokers)
            .option("properties.batch.size", "524288")
            .option("properties.linger.ms", "100")
            .option("sink.delivery-guarantee", "exactly-once")
            .option("sink.transactional-id-prefix", sink)
            // Flink's default of an hour is more than brokers allow.
            .option("properties.transaction.timeout.ms", "900000")
            .build();
    }
}
