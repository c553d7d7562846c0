using OpSync.Storage.Sqlite;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Sqlite;

public sealed class WalSizeLimiterTests : IDisposable
{
    private static readonly StorageOptions Options = new() { CheckpointBytes = 1 << 20 };

    private readonly TempDirectory _temp = new();

    public void Dispose() => _temp.Dispose();

    [Theory]
    [InlineData(50_000, 0)]   // less than an eighth of the log, not worth a checkpoint
    [InlineData(200_000, 1)]
    public void Wal_is_checkpointed_in_the_background_only_after_enough_bytes_are_written(int bytes, long copied)
    {
        using Database writer = OpenWriter();
        writer.Execute("CREATE TABLE t (x); PRAGMA wal_checkpoint(TRUNCATE)");
        writer.TakeWrittenBytes();
        using (WalSizeLimiter log = new(writer, Options))
        {
            writer.Execute($"INSERT INTO t VALUES (zeroblob({bytes}))");
            log.Enforce();
        }
        using Database withoutLog = Database.OpenUntouched(writer.File);
        Assert.Equal(copied, withoutLog.Scalar("SELECT count(*) FROM t"));
    }

    [Fact]
    public void Failed_background_checkpoint_does_not_throw()
    {
        using WalCheckpointer mover = new(_temp["no-such-directory/t.db"], TimeSpan.Zero);
        Assert.Null(Record.Exception(mover.Checkpoint));
    }

    [Fact]
    public void Sqlite_version_supports_concurrent_checkpoints() =>
        Assert.True(Version.Parse(SqliteNative.Version) >= new Version(3, 51, 3));

    private Database OpenWriter()
    {
        Database writer = Database.OpenWriter(_temp["t.db"], TimeSpan.Zero);
        writer.Execute("PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 0");
        return writer;
    }
}
