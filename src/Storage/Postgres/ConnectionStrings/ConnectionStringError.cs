namespace OpSync.Storage.Postgres.ConnectionStrings;

/// <summary>Creates the errors for a connection string. None has a value or an inner exception, which could leak it.</summary>
internal static class ConnectionStringError
{
    private const string Examples = "Examples: 'postgresql://opsync@db.example/opsync', 'host=db.example dbname=opsync', "
        + "'Host=db.example;Database=opsync'.";

    public static DatabaseRefusedException Invalid(string reason) =>
        new(DatabaseRefusal.BadConnectionString, $"The PostgreSQL connection string is invalid. {reason}");

    public static DatabaseRefusedException Malformed(string reason) => Invalid($"{reason} {Examples}");

    public static DatabaseRefusedException InvalidValue(string name) => Invalid($"The value of '{name}' is not valid.");

    public static DatabaseRefusedException NoHost() =>
        new(DatabaseRefusal.BadConnectionString, $"The PostgreSQL connection string has no host. {Examples}");
}
