using System.Diagnostics;
using Xunit;

namespace OpSync.TestKit;

/// <summary>A small tmpfs for disk-full tests.</summary>
internal sealed class SmallDisk : IAsyncDisposable
{
    private SmallDisk(string path) => Path = path;

    public string Path { get; }

    /// <summary>Mounts it at a new directory. Where that is not possible, the test is skipped.</summary>
    public static async Task<SmallDisk> MountAsync(string directory, int megabytes)
    {
        Skip.UnlessLinux();
        Skip.Unless(Environment.UserName == "root", "Needs root, to mount a small file system.");
        Directory.CreateDirectory(directory);
        Skip.Unless(
            await RunAsync("mount", "-t", "tmpfs", "-o", $"size={megabytes}m", "tmpfs", directory),
            "A tmpfs cannot be mounted here.");
        return new SmallDisk(directory);
    }

    public async Task ResizeAsync(int megabytes) =>
        Assert.True(await RunAsync("mount", "-o", $"remount,size={megabytes}m", Path));

    /// <summary>Fills the disk once, as another program would.</summary>
    /// <returns>The path of the filler file.</returns>
    public string Fill()
    {
        string other = System.IO.Path.Combine(Path, "other");
        using FileStream file = new(other, FileMode.Create, FileAccess.Write, FileShare.None, bufferSize: 0);
        Assert.Throws<IOException>(() =>
        {
            while (file.Length < 1L << 30) file.Write(new byte[1 << 10]);
        });
        return other;
    }

    /// <summary>Keeps the disk full until canceled, including space that is freed later.</summary>
    public async Task FillAsync(CancellationToken end)
    {
        await using FileStream file = new(
            System.IO.Path.Combine(Path, "other"), FileMode.Create, FileAccess.Write, FileShare.None, bufferSize: 0,
            FileOptions.DeleteOnClose);
        byte[] some = new byte[1 << 20];
        while (!end.IsCancellationRequested)
        {
            for (int size = some.Length; size > 0;)
            {
                try
                {
                    file.Write(some, 0, size);
                }
                catch (IOException)
                {
                    size /= 2;
                }
            }

            await Task.Delay(50, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public async ValueTask DisposeAsync() => await RunAsync("umount", "--lazy", Path);

    private static async Task<bool> RunAsync(string program, params string[] arguments) =>
        (await Process.RunAsync(program, arguments, cancellationToken: CancellationToken.None)).ExitCode == 0;
}
