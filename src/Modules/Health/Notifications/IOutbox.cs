namespace OpSync.Modules.Health.Notifications;

/// <summary>Determines what one receiver still needs. It is queried before each attempt, so a retry is never stale.</summary>
internal interface IOutbox
{
    /// <summary>The type of notification, for the log.</summary>
    string Name { get; }

    /// <summary>Returns the next notification; null if the receiver is up to date.</summary>
    Notification? Next();
}

/// <summary>One message to a receiver.</summary>
/// <param name="Formats">
/// The message in every supported format, most complete first; empty for a request without a body. Enumerated as they are sent.
/// </param>
/// <param name="OnDone">Called with the accepted body, or with null if there is none or the receiver rejected them all.</param>
internal sealed record Notification(IEnumerable<byte[]> Formats, Action<byte[]?> OnDone);
