using System.Text;
using System.Text.Json.Nodes;
using OpSync.Cli.Arguments;
using OpSync.Cli.Config;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Nodes;

/// <summary>Edits the nodes in the local service's configuration file and waits until the service has reloaded it.</summary>
internal sealed class ConfigFileNodeEditor(GatewayClient client, string file)
{
    private const int PollsMax = 120;

    /// <summary>Poll interval while waiting for a reload. The service checks its configuration every few seconds.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Node settings, other than the name, that <c>nodes add</c> has flags for.</summary>
    private static readonly string[] s_flags =
        ["chain", "engine", "jwtSecret", "rpc", "opNode", "driver", "syncMode", "skipSyncStartCheck"];

    /// <summary>Returns an editor if the file is safe to change without an explicit request, otherwise null.</summary>
    /// <remarks>
    /// The service's flags and environment variables refer to nodes by list index, so editing the list could apply them to the
    /// wrong nodes.
    /// </remarks>
    public static async Task<ConfigFileNodeEditor?> FindAsync(GatewayClient client, CancellationToken cancellationToken)
    {
        if (client.ConfigFile is not { } file || SpecialFile.Is(file) || !CanWrite(file)) return null;
        string[] names = [.. ExistingConfig.NodesOf(file).Select(static (name, i) => name ?? $"node-{i}")];
        return (await NodesCommand.AllAsync(client, cancellationToken)).All(n => !n.IsConfigured
            || names.Any(name => n.Name == name || n.Name.StartsWith(name + "-", StringComparison.Ordinal)))
            ? new ConfigFileNodeEditor(client, file) : null;
    }

    /// <summary>Adds a node, or updates the node with the same name.</summary>
    /// <param name="chain">The value from the command line, or null.</param>
    /// <param name="secretFile">The value from the command line, or null.</param>
    /// <param name="isSaveRequested">
    /// True for <c>--save</c>. Otherwise, failing to update the file is not an error, the entry contains only what the command
    /// specified, and it references a copy of the secret, because the given file may be temporary.
    /// </param>
    public async Task<NodeReport> AddAsync(
        NodePostJson post, string? chain, string? secretFile, bool isSaveRequested, CancellationToken cancellationToken)
    {
        NodeReport? previous = await GetNodeAsync(post.Name, cancellationToken);
        bool isNamed = ExistingConfig.NodesOf(file).Contains(post.Name);
        // For example, the name of a group.
        if (!isSaveRequested && (!CanSave(post) || (isNamed && previous is not { IsConfigured: true })))
            return await client.SendAsync<NodeReport>(HttpMethod.Post, "/v1/nodes", post, cancellationToken);
        NodeReport node = previous is { IsConfigured: true } && isNamed
            ? previous : await client.SendAsync<NodeReport>(HttpMethod.Post, "/v1/nodes", post, cancellationToken);
        try
        {
            // Keep the previous copy of the secret until the entry is saved.
            bool isCopied = secretFile is not null && !isSaveRequested, hasCopy = isCopied && File.Exists(SecretOf(post.Name));
            if (isCopied && !hasCopy) await CopyAsync(post, cancellationToken);
            string? secret = secretFile is null ? null
                : isSaveRequested ? Path.GetFullPath(secretFile) : Path.GetFileName(SecretOf(post.Name));
            JsonObject entry = EntryOf(post, chain, secret);
            await ExistingConfig.AddNodeAsync(
                file, entry, cancellationToken, isSaveRequested ? [] : [.. s_flags.Where(s => !entry.ContainsKey(s))]);
            if (hasCopy) await CopyAsync(post, cancellationToken);
        }
        catch (Exception e)
            when (e is UsageException or IOException or UnauthorizedAccessException && !isSaveRequested && !isNamed)
        {
            if (File.Exists(SecretOf(post.Name))) File.Delete(SecretOf(post.Name));
            Terminal.WriteError(
                e is UsageException ? e.Message : $"The service has the node, but {file} stays as it was: {e.Message}");
            return node;
        }

        NodePostJson expected = isSaveRequested ? post : post with { SyncMode = post.SyncMode ?? SyncModeText.Format(default) };
        if (await UntilAsync(post.Name, n => n is { IsConfigured: true } && Matches(n, expected), cancellationToken))
        {
            Terminal.WriteError($"It stands in {file}.");
        }
        else if (!isSaveRequested && !isNamed && await HasConfigErrorAsync(cancellationToken))
        {
            // If the new entry is the cause of the error, the service would fail its next start.
            await RemoveEntryAsync(post.Name, cancellationToken);
            Terminal.WriteError($"The service has the node, but {file} does not: the service finds a mistake in it.");
        }
        else Terminal.WriteError($"The service does not go by {file} yet: 'opsync status' says why.");

        return await GetNodeAsync(post.Name, cancellationToken) ?? node;
    }

    /// <summary>Removes a node from the file.</summary>
    /// <returns>True if the service removed the node as a result; false if it must be removed through the API.</returns>
    public async Task<bool> RemoveAsync(string name, CancellationToken cancellationToken)
    {
        if (!ExistingConfig.NodesOf(file).Contains(name) || await GetNodeAsync(name, cancellationToken) is null) return false;
        await RemoveEntryAsync(name, cancellationToken);
        if (await UntilAsync(name, static n => n is not { IsConfigured: true }, cancellationToken))
            return await GetNodeAsync(name, cancellationToken) is null;
        throw new IOException($"{file} does not name it any more, but the service does not go by it: 'opsync status' says why.");
    }

    private async Task RemoveEntryAsync(string name, CancellationToken cancellationToken)
    {
        await ExistingConfig.RemoveNodeAsync(file, name, cancellationToken);
        string secret = SecretOf(name), text = await File.ReadAllTextAsync(file, cancellationToken);
        // Other nodes may reference it.
        if (!text.Contains(Path.GetFileName(secret), StringComparison.Ordinal)) File.Delete(secret);
    }

    /// <summary>True if a node's report matches the requested settings.</summary>
    private static bool Matches(NodeReport node, NodePostJson post) =>
        Uri.TryCreate(node.Address, UriKind.Absolute, out Uri? url)
        && url.Authority == new Uri(post.Engine ?? post.OpNode!).Authority
        && (post.SyncMode is null || post.SyncMode == SyncModeText.Format(node.SyncMode));

    private string SecretOf(string name) => $"{file}.{name}.jwt";

    /// <summary>
    /// False if a URL contains a password, which the file would expose, or if the owner for the secret's copy cannot be
    /// determined.
    /// </summary>
    private bool CanSave(NodePostJson post) =>
        !new[] { post.Engine, post.Rpc, post.OpNode }.Any(static u => u?.Contains('@', StringComparison.Ordinal) == true)
        && (post.JwtSecret is null || Directory.Exists(AmbientConfig.Read(file).DataDir));

    private async Task CopyAsync(NodePostJson post, CancellationToken cancellationToken)
    {
        if (!NodeGrainKey.IsValidName(post.Name)) throw new UsageException($"'{post.Name}' is no name of a node.");
        string copy = SecretOf(post.Name);
        await NewFile.WriteAsync(
            copy, isForced: true, (stream, ct) => stream.WriteAsync(Encoding.ASCII.GetBytes(post.JwtSecret!), ct).AsTask(),
            cancellationToken, isPrivate: true);
        SpecialFile.GiveToOwnerOf(AmbientConfig.Read(file).DataDir, copy);   // root may run this on behalf of the service user
    }

    private async Task<bool> UntilAsync(string name, Func<NodeReport?, bool> condition, CancellationToken cancellationToken)
    {
        for (int polls = 0; polls < PollsMax; polls++)
        {
            if (condition(await GetNodeAsync(name, cancellationToken))) return true;
            await Task.Delay(PollInterval, cancellationToken);
        }

        return false;
    }

    private async Task<NodeReport?> GetNodeAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            return await client.GetAsync<NodeReport>($"/v1/nodes/{Uri.EscapeDataString(name)}", cancellationToken);
        }
        catch (RemoteException e) when (e.IsUnknown)
        {
            return null;
        }
    }

    private async Task<bool> HasConfigErrorAsync(CancellationToken cancellationToken) =>
        (await client.GetAsync<StatusJson>("/v1/status", cancellationToken)).Verdict is { } health
        && health.Troubles.Any(static t => t.Code == "configurationMistake");

    private static bool CanWrite(string file)
    {
        try
        {
            File.OpenHandle(file, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete).Dispose();
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>Builds the configuration entry for a node.</summary>
    private static JsonObject EntryOf(NodePostJson post, string? chain, string? secret)
    {
        JsonObject entry = new() { ["name"] = post.Name };
        (string, string?)[] texts =
        [
            ("chain", chain), ("engine", post.Engine), ("jwtSecret", secret), ("rpc", post.Rpc), ("opNode", post.OpNode),
            ("driver", post.Driver), ("syncMode", post.SyncMode),
        ];
        foreach ((string setting, string? text) in texts)
        {
            if (text is not null) entry[setting] = text;
        }

        if (post.SkipSyncStartCheck) entry["skipSyncStartCheck"] = true;
        return entry;
    }
}
