import jakarta.persistence.*;
import java.time.Instant;
import java.util.Map;
import org.hibernate.annotations.Immutable;
import org.hibernate.annotations.JdbcTypeCode;
import org.hibernate.type.SqlTypes;

@Entity
@Immutable
@Table(name = "onceward_message")
public class OncewardMessage {
    @Id @GeneratedValue(strategy = GenerationType.IDENTITY) private Long id;
    private String action;
    @Column(name = "dedup_key") private String key;
    private String kind;
    private String recipient;
    @JdbcTypeCode(SqlTypes.JSON) @Column(columnDefinition = "longtext") private Map<String, Object> payload;
    @Column(name = "not_before_ms") private Long notBeforeMs;
    @Column(name = "expires_at_ms") private Long expiresAtMs;
    @Column(name = "class") private String messageClass;

    protected OncewardMessage() {}

    public static OncewardMessage text(String key, String kind, String recipient, String text) {
        var row = new OncewardMessage();
        row.key = key;
        row.kind = kind;
        row.recipient = recipient;
        row.payload = Map.of("text", text);
        return row;
    }

    public static OncewardMessage cancel(String key) {
        var row = new OncewardMessage();
        row.key = key;
        row.action = "cancel";
        return row;
    }

    public OncewardMessage between(Instant sendAt, Instant deadline) {
        notBeforeMs = sendAt.toEpochMilli();
        expiresAtMs = deadline.toEpochMilli();
        return this;
    }

    public OncewardMessage advertising() {
        messageClass = "ADVERTISING";
        return this;
    }
}
