import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.server.log.remote.storage.LogSegmentData;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentId;
import org.apache.kafka.server.log.remote.storage.RemoteLogSegmentMetadata;
import org.apache.kafka.server.log.remote.storage.RemoteStorageException;
import org.apache.kafka.server.log.remote.storage.RemoteStorageManager;

/** Tiered storage in Kafka's memory. Each read of records takes rsm.config.delay.ms. */
public class SlowStore implements RemoteStorageManager {
    private record Segment(byte[] log, Map<IndexType, byte[]> indexes) {}

    private final Map<RemoteLogSegmentId, Segment> segments = new ConcurrentHashMap<>();
    private long delayMs;

    @Override
    public void configure(Map<String, ?> configs) {
        delayMs = Long.parseLong(configs.get("delay.ms").toString());
    }

    @Override
    public Optional<RemoteLogSegmentMetadata.CustomMetadata> copyLogSegmentData(
            RemoteLogSegmentMetadata segment, LogSegmentData data) throws RemoteStorageException {
        Map<IndexType, byte[]> indexes = new HashMap<>();
        ByteBuffer epochs = data.leaderEpochIndex();

        indexes.put(IndexType.LEADER_EPOCH, new byte[epochs.remaining()]);
        epochs.get(indexes.get(IndexType.LEADER_EPOCH));
        try {
            indexes.put(IndexType.OFFSET, Files.readAllBytes(data.offsetIndex()));
            indexes.put(IndexType.TIMESTAMP, Files.readAllBytes(data.timeIndex()));
            segments.put(segment.remoteLogSegmentId(), new Segment(Files.readAllBytes(data.logSegment()), indexes));
        } catch (IOException e) {
            throw new RemoteStorageException(e);
        }
        return Optional.empty();
    }

    @Override
    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start) throws RemoteStorageException {
        return fetchLogSegment(segment, start, segment.segmentSizeInBytes() - 1);
    }

    @Override
    public InputStream fetchLogSegment(RemoteLogSegmentMetadata segment, int start, int last)
            throws RemoteStorageException {
        try {
            Thread.sleep(delayMs);
        } catch (InterruptedException e) {
            throw new RemoteStorageException(e);
        }
        return new ByteArrayInputStream(segments.get(segment.remoteLogSegmentId()).log(), start, last + 1 - start);
    }

    /** The indexes of transactions and producers are empty. */
    @Override
    public InputStream fetchIndex(RemoteLogSegmentMetadata segment, IndexType type) {
        return new ByteArrayInputStream(
                segments.get(segment.remoteLogSegmentId()).indexes().getOrDefault(type, new byte[0]));
    }

    @Override
    public void deleteLogSegmentData(RemoteLogSegmentMetadata segment) {
        segments.remove(segment.remoteLogSegmentId());
    }

    @Override
    public void close() {}
}
