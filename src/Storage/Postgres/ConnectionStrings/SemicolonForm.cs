using System.Data.Common;
using System.Diagnostics.CodeAnalysis;

namespace OpSync.Storage.Postgres.ConnectionStrings;

/// <summary>Splits an Npgsql connection string, such as <c>Host=db;Username=opsync;Password='a;b'</c>.</summary>
internal static class SemicolonForm
{
    /// <summary>Returns the parameters in order, with lowercase names.</summary>
    /// <exception cref="DatabaseRefusedException">The text is malformed.</exception>
    public static List<ConnectionParameter> Split(string text)
    {
        try
        {
            return new ParameterRecorder { ConnectionString = text }.Parameters;
        }
        catch (ArgumentException)
        {
            throw ConnectionStringError.Malformed("Check its separators and quotes.");
        }
    }

    /// <summary>Records what the parser of .NET finds. The base class loses the order, and parameters without a value.</summary>
    private sealed class ParameterRecorder : DbConnectionStringBuilder
    {
        public List<ConnectionParameter> Parameters { get; } = [];

        [AllowNull]
        public override object this[string keyword]
        {
            set => Parameters.Add(new ConnectionParameter(keyword, $"{value}"));
        }

        public override bool Remove(string keyword)
        {
            Parameters.Add(new ConnectionParameter(keyword, ""));
            return true;
        }
    }
}
