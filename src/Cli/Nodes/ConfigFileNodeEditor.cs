using System.Text;
using System.Text.Json.Nodes;
using OpSync.Cli.Arguments;
using OpSync.Cli.Config;
using OpSync.Cli.Output;
using OpSync.Cli.Remote;
using OpSync.Codec.Json;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Stores;
using OpSync.Storage;

namespace OpSync.Cli.Nodes;

/// <summary>Edits the nodes in the local service's configuration file and waits until the service has reloaded it.</summary>
/// <remarks>
/// A new node is written to the file only on request or if no service is running, because the next deployment may overwrite the
/// file. Otherwise the service stores it.
/// </remarks>
internal sealed class ConfigFileNodeEditor(GatewayClient client, string file)
{
    private const int PollsMax = 120;

    /// <summary>Poll interval while waiting for a reload. The service checks its configuration every few seconds.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private static readonly string[] EngineSettings = ["engine", "jwtSecret", "rpc", "driver", "head"];
    private static readonly string[] UrlSettings = ["engine", "rpc", "opNode"];

    private readonly SettingValues _values = AmbientConfig.Read(file);

    /// <summary>Writes a node to the file, if it belongs there.</summary>
    /// <param name="post">The node. Its chain is the value from the command line, or empty.</param>
    /// <param name="secretFile">The value from the command line, or null.</param>
    /// <param name="isSaveRequested">
    /// True for <c>--save</c>. Otherwise the entry references a copy of the secret, because the given file may be temporary.
    /// </param>
    /// <param name="store">Adds the node through the API.</param>
    /// <returns>The node's report, and false if no service is running.</returns>
    public async Task<(NodeReport Node, bool IsRunning)> AddAsync(
        NodePostJson post, string? secretFile, bool isSaveRequested, Func<Task<NodeReport>> store,
        CancellationToken cancellationToken)
    {
        if (!NodeGrainKey.IsValidName(post.Name)) return (await store(), true);   // the service explains the error
        JsonObject existing = ExistingConfig.NodeOf(file, post.Name) ?? [];
        NodeReport? previous = null;
        bool isRunning = true;
        try
        {
            previous = await GetNodeAsync(post.Name, cancellationToken);
        }
        catch (HttpRequestException e) when (e.HttpRequestError == HttpRequestError.ConnectionError && IsStopped() && CanWrite())
        {
            isRunning = false;
        }

        bool isEntry = previous is { IsConfigured: true } && existing.Count > 0;
        if (isRunning && !isSaveRequested && !(isEntry && CanWrite())) return (await store(), true);
        bool isCopied = secretFile is not null && !isSaveRequested && !HasSecret(existing, post.JwtSecret);
        JsonObject entry = EntryOf(
            post, isCopied ? Path.GetFileName(SecretOf(post.Name))
                : isSaveRequested && secretFile is not null ? Path.GetFullPath(secretFile) : null);
        string[] changed = [.. entry.Where(s => !JsonNode.DeepEquals(s.Value, existing[s.Key])).Select(static s => s.Key)];
        if (isCopied || changed.Length > 0)
        {
            if (!isSaveRequested) CheckUnrequested(entry, changed, isRunning);
            if (isRunning) CheckIsServiceFile(canObserveReload: previous is null || !Matches(previous, post));
            if (isRunning && !isEntry) await store();   // validates the node before it is written
            try
            {
                await WriteAsync(entry, isCopied ? post.JwtSecret : null, cancellationToken);
            }
            catch (Exception e) when (isRunning && !isEntry && e is UsageException or CommandFailedException or IOException)
            {
                if (previous is null)
                    await client.SendAsync(HttpMethod.Delete, $"/v1/nodes/{post.Name}", null, cancellationToken);
                else Terminal.WriteError($"The service has the new settings of node '{post.Name}', but the file does not.");
                throw;
            }
        }

        if (!isRunning)
        {
            Terminal.WriteError($"No service is running. Saved node '{post.Name}' in {file}.");
            return (ReportOf(post), false);
        }

        NodeReport? node = await UntilAsync(post.Name, n => n is not null && Matches(n, post), cancellationToken);
        Terminal.WriteError($"Saved node '{post.Name}' in {file}.");
        WarnIfPaired();
        return (node!, true);
    }

    /// <summary>Removes a node from the file.</summary>
    /// <returns>True if the service removed the node as a result; false if it must be removed through the API.</returns>
    public async Task<bool> RemoveAsync(string name, CancellationToken cancellationToken)
    {
        string?[] entries = ExistingConfig.NodesOf(file);
        if (!entries.Contains(name) || !CanWrite()) return false;
        IReadOnlyList<NodeReport> nodes = await NodesCommand.AllAsync(client, cancellationToken);

        // Flags and environment variables refer to nodes by list index, so removing an entry could apply them to the wrong node.
        string[] names = [.. entries.Select(static (entry, i) => entry ?? $"node-{i}")];
        bool hasOtherSource = nodes.Any(n => n.IsConfigured
            && !names.Any(entry => n.Name == entry || n.Name.StartsWith(entry + "-", StringComparison.Ordinal)));
        if (hasOtherSource || !nodes.Any(n => n.Name == name)) return false;
        if (nodes.Any(n => n.Name == name && n.IsConfigured)) CheckIsServiceFile(canObserveReload: true);
        await ExistingConfig.RemoveNodeAsync(file, name, cancellationToken);
        string secret = SecretOf(name);
        string text = await File.ReadAllTextAsync(file, cancellationToken);
        if (!text.Contains(Path.GetFileName(secret), StringComparison.Ordinal)) File.Delete(secret);   // unless others use it
        NodeReport? remaining = await UntilAsync(name, static n => n is not { IsConfigured: true }, cancellationToken);
        WarnIfPaired();
        return remaining is null;
    }

    /// <summary>Rejects changes to the file that need <c>--save</c>.</summary>
    private void CheckUnrequested(JsonObject entry, string[] changed, bool isRunning)
    {
        if (changed.Intersect(UrlSettings).FirstOrDefault(s => MayHaveSecret((string)entry[s]!)) is { } setting)
        {
            throw new CommandFailedException(
                $"Nothing was changed: the {setting} URL may contain a password or key, which {file} would hold in plain text. "
                + "Add --save to write it anyway.");
        }

        if (isRunning && _values.Has(Settings.PairUrl))
        {
            throw new CommandFailedException(
                $"Nothing was changed: the node is defined in {file}, which the other instance of the HA pair does not read. "
                + "Run the command with --save on both instances.");
        }

        static bool MayHaveSecret(string text) =>
            Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && (url.UserInfo.Length > 0 || url.PathAndQuery != "/");
    }

    /// <summary>Rejects a copy of the service's configuration file, since editing it would have no effect.</summary>
    /// <param name="canObserveReload">True if the change will be visible in the node's report.</param>
    private void CheckIsServiceFile(bool canObserveReload)
    {
        if (_values.Has(Settings.Postgres)) return;   // the loaded file is recorded only in a data directory
        string? loaded = FindLoadedFile();
        if (loaded is not null && FileStatus.IsSameFile(loaded, file)) return;

        // A service in a container records a path that does not exist here.
        if (File.Exists(loaded))
        {
            throw new CommandFailedException(
                $"Nothing was changed: the service reads {loaded}, not {file}. Set OPSYNC_CONFIG={loaded}.");
        }

        if (!canObserveReload)
        {
            throw new CommandFailedException(
                $"Nothing was changed: cannot confirm that the service reads {file}. Edit the node in the service's file.");
        }
    }

    private string? FindLoadedFile()
    {
        try
        {
            return DataPaths.Read(_values.DataDir).ConfigFile;
        }
        catch (UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>True if no process uses the data directory. A cluster may be running on other machines.</summary>
    private bool IsStopped() =>
        !_values.HasUnreadFile && !_values.Has(Settings.Postgres) && !StateDirectory.IsInUse(_values.DataDir);

    private void WarnIfPaired()
    {
        if (_values.Has(Settings.PairUrl)) Terminal.WriteError("Make the same change on the other instance of the HA pair.");
    }

    /// <param name="secret">The secret to copy next to the file, or null.</param>
    private async Task WriteAsync(JsonObject entry, string? secret, CancellationToken cancellationToken)
    {
        // An existing copy is replaced only after the entry is saved.
        string copy = SecretOf((string)entry["name"]!);
        bool isNewCopy = secret is not null && !File.Exists(copy);
        if (isNewCopy) await CopyAsync();
        try
        {
            await ExistingConfig.AddNodeAsync(
                file, entry, cancellationToken, entry.ContainsKey("engine") ? ["opNode"] : EngineSettings);
        }
        catch when (isNewCopy)
        {
            File.Delete(copy);
            throw;
        }

        if (secret is not null && !isNewCopy) await CopyAsync();

        async Task CopyAsync()
        {
            await NewFile.WriteAsync(
                copy, isForced: true, (stream, ct) => stream.WriteAsync(Encoding.ASCII.GetBytes(secret!), ct).AsTask(),
                cancellationToken, isPrivate: true);

            // Root may run this command on behalf of the service user.
            FileStatus.Of(Directory.Exists(_values.DataDir) ? _values.DataDir : file)?.CopyOwnerTo(copy);
        }
    }

    /// <summary>True if an entry already references a file with this secret.</summary>
    private bool HasSecret(JsonObject entry, string? secret) =>
        entry["jwtSecret"] is JsonValue value && value.TryGetValue(out string? path) && path.Length > 0
        && TextFile.TryReadSecret(
            Expansion.FullPath(path, Path.GetDirectoryName(Path.GetFullPath(file))!), out JwtSecret? present, out _)
        && Convert.ToHexStringLower(present.Bytes) == secret;

    /// <summary>True if a node's report shows that it comes from the file and has the requested settings.</summary>
    private static bool Matches(NodeReport node, NodePostJson post) =>
        node.IsConfigured && Uri.TryCreate(node.Address, UriKind.Absolute, out Uri? url)
        && Uri.TryCreate(post.Engine ?? post.OpNode, UriKind.Absolute, out Uri? wanted) && url.Authority == wanted.Authority
        && (post.Rpc is null || node.HasRpc) && (post.SyncMode is null || post.SyncMode == SyncModeText.Format(node.SyncMode));

    /// <summary>Returns the report of a saved node while no service is running.</summary>
    private NodeReport ReportOf(NodePostJson post)
    {
        NodeSetup? setup = ExistingConfig.ParseConfig(file)?.Nodes.GetValueOrDefault(post.Name);
        return new NodeReport
        {
            Name = post.Name,
            ChainId = setup?.ChainId ?? 0,
            Kind = post.Engine is null ? NodeKind.OpNode : NodeKind.Engine,
            Address = new Uri(post.Engine ?? post.OpNode!).GetComponents(UriComponents.SchemeAndServer, UriFormat.UriEscaped),
            SyncMode = setup?.SyncMode ?? default,
            IsConfigured = true,
            State = NodeState.Starting,
            Text = "The service is not running.",
            Since = TimeProvider.System.GetUtcNow(),
        };
    }

    private string SecretOf(string name) => $"{file}.{name}.jwt";

    /// <summary>Polls a node until a condition holds. The report is null if there is no such node.</summary>
    /// <exception cref="CommandFailedException">The service did not load the change in time.</exception>
    private async Task<NodeReport?> UntilAsync(
        string name, Func<NodeReport?, bool> condition, CancellationToken cancellationToken)
    {
        for (int polls = 0; polls < PollsMax; polls++)
        {
            NodeReport? node = await GetNodeAsync(name, cancellationToken);
            if (condition(node)) return node;
            await Task.Delay(PollInterval, cancellationToken);
        }

        throw new CommandFailedException(
            $"The change is in {file}, but the service has not loaded it. Check that the service reads this file, and see "
            + "'opsync status' for configuration errors.");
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

    private bool CanWrite()
    {
        if (SpecialFile.Is(file)) return false;
        try
        {
            File.OpenHandle(file, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete).Dispose();
            return true;
        }
        catch (Exception e) when (e is CommandFailedException or IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>Returns the settings that the command specifies.</summary>
    private static JsonObject EntryOf(NodePostJson post, string? secret)
    {
        JsonObject entry = new() { ["name"] = post.Name };
        (string, string?)[] texts =
        [
            ("chain", post.Chain), ("engine", post.Engine), ("jwtSecret", secret), ("rpc", post.Rpc), ("opNode", post.OpNode),
            ("driver", post.Driver), ("syncMode", post.SyncMode),
        ];
        foreach ((string setting, string? text) in texts)
        {
            if (!string.IsNullOrEmpty(text)) entry[setting] = text;
        }

        if (post.SkipSyncStartCheck) entry["skipSyncStartCheck"] = true;
        return entry;
    }
}
