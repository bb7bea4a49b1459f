<?php
// An application in one file, as Symfony's documentation has it, with one message and its handler.

namespace App;

require_once __DIR__.'/vendor/autoload.php';
if (is_file(__DIR__.'/ReportFailure.php')) {
    require_once __DIR__.'/ReportFailure.php';
}

use Symfony\Bundle\FrameworkBundle\Console\Application;
use Symfony\Bundle\FrameworkBundle\FrameworkBundle;
use Symfony\Bundle\FrameworkBundle\Kernel\MicroKernelTrait;
use Symfony\Component\DependencyInjection\Loader\Configurator\ContainerConfigurator;
use Symfony\Component\HttpKernel\Kernel as BaseKernel;
use Symfony\Component\Messenger\Attribute\AsMessageHandler;

class InvalidOrder extends \Exception
{
}

class Order
{
    public function __construct(public string $name)
    {
    }
}

#[AsMessageHandler]
class OrderHandler
{
    public function __invoke(Order $order)
    {
        echo "GOT $order->name\n";
        if (str_starts_with($order->name, 'bad') && !getenv('REPAIRED')) {
            throw new InvalidOrder("can't handle $order->name", 0, new \Error(str_repeat('no stock ', 999)));
        }
    }
}

class Kernel extends BaseKernel
{
    use MicroKernelTrait;

    public function registerBundles(): iterable
    {
        yield new FrameworkBundle();
    }

    protected function configureContainer(ContainerConfigurator $container): void
    {
        $container->import(__DIR__.'/messenger.yaml');
        $container->services()->set(OrderHandler::class)->autoconfigure();
    }
}

$kernel = new Kernel('prod', false);
if ($argv[1] === 'publish') {
    $kernel->boot();
    $bus = $kernel->getContainer()->get('messenger.default_bus');
    for ($i = 0; $i < 20; ++$i) {
        $bus->dispatch(new Order(sprintf('%s-%02d', $i % 4 === 1 ? 'bad' : 'ok', $i)));
    }
} else {
    (new Application($kernel))->run();
}
