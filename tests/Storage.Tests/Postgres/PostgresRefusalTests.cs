using Npgsql;
using OpSync.Storage.Postgres;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>Error messages for server rejections whose own text, here from PgBouncer 1.18, is unhelpful.</summary>
public sealed class PostgresRefusalTests
{
    [Fact]
    public void PgBouncer_search_path_rejection_explains_how_to_set_the_schema()
    {
        PostgresException refusal = new("unsupported startup parameter: search_path", "FATAL", "FATAL", "08P01");
        Assert.Contains("ALTER ROLE", PostgresFaults.Translate(refusal, "PostgreSQL at db").Message, StringComparison.Ordinal);
    }
}
