using Microsoft.Extensions.Logging;

namespace OpSync.Hosting;

/// <summary>The console output of a server process, provided by the program that starts it.</summary>
internal interface IHostConsole
{
    /// <summary>Adds the provider that writes the log to stderr.</summary>
    void AddLogging(ILoggingBuilder logging, bool json);

    /// <summary>Writes a message before logging has started.</summary>
    void WriteNotice(string message);

    /// <summary>Prints the addresses that the server listens on, each with the kind of client that it is for.</summary>
    /// <param name="signInLink">The dashboard's URL with the generated token, which must not reach a log; or null.</param>
    void WriteAddresses(List<(string Client, string Address)> addresses, string? signInLink);
}
