using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests;

public sealed class NetworkDiskTests
{
    [Fact]
    public void File_system_is_detected_before_the_directory_exists()
    {
        Skip.UnlessLinux();
        Assert.Equal("proc", NetworkDisk.FormatOf("/proc/self/not/there"));
        Assert.Null(NetworkDisk.Warning("/proc/self/not/there"));
    }

    [Theory]
    [InlineData("nfs4", true)]
    [InlineData("cifs", true)]
    [InlineData("fuse.sshfs", true)]
    [InlineData("ext4", false)]
    [InlineData("overlay", false)]
    public void Network_file_systems_are_distinguished_from_local_ones(string format, bool isRemote) =>
        Assert.Equal(isRemote, NetworkDisk.IsRemote(format));
}
