namespace OpSync.Storage.Postgres;

/// <summary>A requirement that a database does not meet.</summary>
/// <param name="Level">A notice if the service works despite it.</param>
/// <param name="Text">The problem and its fix.</param>
public sealed record PostgresFinding(Severity Level, string Text);
