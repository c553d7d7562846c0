namespace OpSync.Cli;

/// <summary>A command failed or was refused for a reason that the message explains: exit code 1, and no stack trace.</summary>
internal sealed class CommandFailedException(string message, Exception? cause = null) : Exception(message, cause);
