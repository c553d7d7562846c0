using Npgsql;

namespace OpSync.Storage.Postgres;

/// <summary>Tracks whether the server rejects the password. Thread-safe.</summary>
/// <remarks>Open connections outlive a change of the password, so only a new connection shows it.</remarks>
public sealed class PostgresPasswordProbe
{
    private readonly string? _connectionString;   // null without a password
    private volatile bool _isRejected;
    private volatile string? _likelyCause;

    internal PostgresPasswordProbe(NpgsqlConnectionStringBuilder settings)
    {
        if (!PostgresPassfile.HasPassword(settings)) return;
        _connectionString = new NpgsqlConnectionStringBuilder(settings.ConnectionString) { Pooling = false }.ConnectionString;
    }

    /// <summary>True if the latest attempt to connect, by the pool or by this probe, failed because of the password.</summary>
    public bool IsRejected
    {
        get => _isRejected;
        internal set
        {
            _likelyCause = value ? PostgresPassfile.DescribeWhitespace(new(_connectionString)) : null;
            _isRejected = value;
        }
    }

    /// <summary>A sentence about a flaw in the password's file, while the password is rejected; otherwise null.</summary>
    public string? LikelyCause => _likelyCause;

    /// <summary>Updates <see cref="IsRejected"/> with a new connection. Opens none if no password is configured.</summary>
    public async Task CheckAsync(CancellationToken cancellationToken)
    {
        if (_connectionString is null) return;
        NpgsqlDataSourceBuilder builder = PostgresPassfile.CreateBuilder(_connectionString);
        builder.ConfigureTypeLoading(static types => types.EnableTypeLoading(false));
        await using NpgsqlDataSource source = builder.Build();
        try
        {
            await using NpgsqlConnection connection = await source.OpenConnectionAsync(cancellationToken).ConfigureAwait(false);
            IsRejected = false;
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            IsRejected = PostgresFaults.FindPasswordFailure(e) is not null;
        }
    }
}
