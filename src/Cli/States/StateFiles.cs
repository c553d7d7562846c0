namespace OpSync.Cli.States;

/// <summary>The files that a state is imported from: one dump, or the tables of op-reth.</summary>
internal sealed class StateFiles : IDisposable
{
    private readonly List<(string Name, StateFile File)> _files = [];

    /// <summary>Fraction of all files read so far, or null if their length is unknown.</summary>
    public double? Share => _files.Average(static f => f.File.Share);

    public static async Task<StateFiles> OpenAsync(IReadOnlyList<string> names, CancellationToken cancellationToken)
    {
        StateFiles files = new();
        try
        {
            foreach (string name in names) files._files.Add((name, await StateFile.OpenAsync(name, cancellationToken)));
            return files;
        }
        catch
        {
            files.Dispose();
            throw;
        }
    }

    /// <summary>Returns the state items in the files.</summary>
    /// <param name="progress">Called before each chunk.</param>
    public async Task<IStateItems> ReadAsync(Action progress, CancellationToken cancellationToken)
    {
        (string Name, DumpItems Items)[] dumps = [.. _files.Select(f => (f.Name, new DumpItems((target, token) =>
        {
            progress();
            return f.File.ReadAsync(target, token);
        })))];
        if (dumps is not [(_, var only)]) return await TableItems.OpenAsync(dumps, cancellationToken);
        bool isTable = await only.PeekAsync(cancellationToken) is { } first && TableRows.IsRow(first);
        // A single table throws, naming the missing ones.
        return isTable ? await TableItems.OpenAsync(dumps, cancellationToken) : only;
    }

    public void Dispose()
    {
        foreach ((_, StateFile file) in _files) file.Dispose();
    }
}
